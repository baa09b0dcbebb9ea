# Workers of the namespace "shop", which KEDA scales by their backlog. The Secret "shop-tokens": docs/scaling.md.
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop-worker }
spec:
  # KEDA sets the replicas. A number here would replace its choice at each "kubectl apply".
  selector: { matchLabels: { app: shop-worker } }
  template:
    metadata: { labels: { app: shop-worker } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Keep this time above the `grace` of the worker, 10 s by default.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: worker
          image: shop-worker:1
          # Your program gives the first two variables to its client. The SDK reads the token itself.
          env:
            - { name: SLCT_ENDPOINTS, value: "http://shop.slct.svc:8081" }
            - { name: SLCT_NAMESPACE, value: shop }
            - { name: SLCT_TOKEN, valueFrom: { secretKeyRef: { name: shop-tokens, key: worker } } }
          resources: { requests: { cpu: 500m, memory: 512Mi }, limits: { memory: 512Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata: { name: shop-backlog }
spec:
  secretTargetRef: [{ parameter: token, name: shop-tokens, key: keda }]
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: { name: shop-worker }
spec:
  scaleTargetRef: { name: shop-worker }
  # Write 1 if no run may wait for the start of a pod.
  minReplicaCount: 0
  maxReplicaCount: 20
  # KEDA asks every 5 s, and stops the last worker after 300 s without a backlog.
  pollingInterval: 5
  cooldownPeriod: 300
  triggers:
    - type: metrics-api
      authenticationRef: { name: shop-backlog }
      metadata:
        # Name all workflows and queues of these workers. Without "types", the whole namespace counts.
        url: http://shop.slct.svc:8081/queues?prefix=shop:&types=order,mail
        valueLocation: Backlog
        # The `concurrency` of one worker. KEDA divides the backlog by it, and rounds up.
        targetValue: "100"
        authMode: bearer
