import{a,b}from"./chunk-JAALWRYO.js";import"./chunk-JPRE5XND.js";import"./chunk-Q4SGY6TV.js";import"./chunk-V5OIFFED.js";import"./chunk-JB7NILXR.js";export{b as lockDirectory,a as lockName};
