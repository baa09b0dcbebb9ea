import{a,b}from"./chunk-3CZEVZEG.js";import"./chunk-6D5ITGQL.js";import"./chunk-6LAN32ZH.js";import"./chunk-O2MTJLPC.js";import"./chunk-JB7NILXR.js";export{b as lockDirectory,a as lockName};
