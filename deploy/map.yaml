# The map: a name for each namespace of slct, which points to its cell. See docs/scaling.md.
# Programs use http://shop.slct.svc:8081, so only this file knows where a namespace is.
apiVersion: v1
kind: Service
metadata: { name: shop, namespace: slct }
spec: { type: ExternalName, externalName: slct.cell-1.svc.cluster.local }
---
apiVersion: v1
kind: Service
metadata: { name: billing, namespace: slct }
spec: { type: ExternalName, externalName: slct.cell-2.svc.cluster.local }
