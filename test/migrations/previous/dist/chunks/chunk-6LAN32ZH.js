import{a as e}from"./chunk-JB7NILXR.js";var r;function a(o){r!==void 0&&r(o)}e(a,"failpoint");export{a};
