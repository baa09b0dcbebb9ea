import{a as r}from"./chunk-JB7NILXR.js";var s=class extends Error{static{r(this,"StoreError")}name="StoreError";kind;constructor(e,n,t){super(n,t),this.kind=e}};export{s as a};
