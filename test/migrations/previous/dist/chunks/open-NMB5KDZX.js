import{a,b}from"./chunk-6467TMGO.js";import"./chunk-5FMWF24B.js";import"./chunk-KZT7LS56.js";import"./chunk-Q7HJY7B2.js";import"./chunk-JB7NILXR.js";export{b as folderOf,a as openObjectStore};
