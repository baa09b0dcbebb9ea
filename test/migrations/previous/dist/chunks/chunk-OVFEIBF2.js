import{a as e}from"./chunk-JB7NILXR.js";function n({peer:t}){return!t.endsWith(":0")}e(n,"hasAddress");export{n as a};
