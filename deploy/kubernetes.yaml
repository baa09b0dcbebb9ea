# Three nodes. Their settings and keys are in the Secret "slct": docs/production.md.
apiVersion: v1
kind: Service
metadata: { name: slct }
spec:
  selector: { app: slct }
  ports: [{ name: api, port: 8081 }]
---
apiVersion: v1
kind: Service
metadata: { name: slct-peers }
spec:
  clusterIP: None
  # A node is ready only after it has found the others.
  publishNotReadyAddresses: true
  selector: { app: slct }
  ports: [{ name: api, port: 8081 }, { name: peer, port: 7001 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: slct }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: slct } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: slct }
spec:
  serviceName: slct-peers
  replicas: 3
  # The first pod cannot become ready alone.
  podManagementPolicy: Parallel
  # A rolling update may delete a pod while another one is down, and it ignores the disruption budget.
  # So you replace the pods yourself, with the loop in docs/production.md.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: slct } }
  template:
    metadata: { labels: { app: slct } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # After SIGTERM a node serves for 7 s while the Service drops it, so it needs no preStop hook.
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: slct } } }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: slct
          image: slct:0.6.0
          # Each pod has its own file, because a pod that lost its volume keeps its name but needs a new node ID.
          command: [slct, serve, "--settings=/etc/slct/$(POD).env"]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          ports: [{ name: api, containerPort: 8081 }, { name: peer, containerPort: 7001 }]
          # For nodes with HTTPS, write "scheme: HTTPS" in all three probes. The kubelet does not verify the certificate.
          # After a crash the start may have to check all records.
          startupProbe:
            { httpGet: { path: /healthz, port: api, scheme: HTTP }, periodSeconds: 2, failureThreshold: 900 }
          livenessProbe:
            { httpGet: { path: /healthz, port: api, scheme: HTTP }, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: api, scheme: HTTP }, timeoutSeconds: 2, periodSeconds: 2 }
          # There is no CPU limit: a throttled leader misses its heartbeats.
          resources: { requests: { cpu: "1", memory: 2Gi }, limits: { memory: 2Gi } }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/slct }
            - { name: settings, mountPath: /etc/slct, readOnly: true }
      volumes:
        - { name: settings, secret: { secretName: slct } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 20Gi } } }
