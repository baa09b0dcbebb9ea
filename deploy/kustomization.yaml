# The base of a cell. Each cell is an overlay in a folder outside of this one: docs/scaling.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes.yaml]
