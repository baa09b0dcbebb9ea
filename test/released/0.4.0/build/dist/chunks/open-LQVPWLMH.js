import{a,b}from"./chunk-JBSXMKMV.js";import"./chunk-ZYMLOG62.js";import"./chunk-GZ3GVPXT.js";import"./chunk-LLIAVFIZ.js";import"./chunk-JB7NILXR.js";export{b as folderOf,a as openObjectStore};
