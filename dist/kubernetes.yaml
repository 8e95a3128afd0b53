# Three nodes, each controller and broker: kubectl apply --filename dist/kubernetes.yaml
# After a change of the pods, such as another image, run dist/kubernetes-roll.sh.
# Clients in the same namespace use kraft:9092. docs/operating.md explains the choices.
apiVersion: v1
kind: Service
metadata:
  name: kraft
spec:
  clusterIP: None
  # The nodes find each other before they are ready, and clients reach them while a replica is missing.
  publishNotReadyAddresses: true
  selector:
    app: kraft
  ports:
    - name: clients
      port: 9092
    - name: controllers
      port: 9093
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kraft
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: kraft
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kraft
spec:
  serviceName: kraft
  replicas: 3
  # All at once, because the first needs the others to become ready.
  podManagementPolicy: Parallel
  # A RollingUpdate of such a set stops a node while another one is down, and from Kubernetes 1.37 on even all of them.
  updateStrategy:
    type: OnDelete
    # A set that had the other type may still have these settings.
    rollingUpdate: null
  selector:
    matchLabels:
      app: kraft
  template:
    metadata:
      labels:
        app: kraft
    spec:
      # More than controlled.shutdown.timeout.ms.
      terminationGracePeriodSeconds: 330
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: kraft
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
      containers:
        - name: kraft
          image: kraft-kafka
          imagePullPolicy: IfNotPresent
          # Further pods are only brokers, so that scaling leaves the quorum as it is.
          command:
            - bash
            - -c
            - |
              if [ "$KAFKA_NODE_ID" -ge 3 ]; then
                KAFKA_PROCESS_ROLES=broker
                KAFKA_LISTENERS=${KAFKA_LISTENERS%,CONTROLLER:*}
                KAFKA_ADVERTISED_LISTENERS=${KAFKA_ADVERTISED_LISTENERS%,CONTROLLER:*}
              fi
              exec /usr/lib/kraft/start
          ports:
            - containerPort: 9092
            - containerPort: 9093
            - containerPort: 9404
          env:
            - name: POD
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # Set another one for each cluster ('kraft storage random-uuid').
            - name: CLUSTER_ID
              value: MkU3OEVBNTcwNTJENDM2Qg
            - name: KAFKA_PROCESS_ROLES
              value: broker,controller
            - name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
              value: kraft-0.kraft:9093,kraft-1.kraft:9093,kraft-2.kraft:9093
            - name: KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE
              value: "true"
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092,CONTROLLER://:9093
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD).kraft:9092,CONTROLLER://$(POD).kraft:9093
            - name: KAFKA_DEFAULT_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_MIN_INSYNC_REPLICAS
              value: "2"
            - name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_TRANSACTION_STATE_LOG_MIN_ISR
              value: "2"
            - name: KAFKA_METRICS_LISTENER
              value: 0.0.0.0:9404
          startupProbe:
            httpGet:
              path: /live
              port: 9404
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /live
              port: 9404
            timeoutSeconds: 10
          # kubernetes-roll.sh and the disruption budget wait for this. With /ready they would outrun the replication.
          readinessProbe:
            httpGet:
              path: /settled
              port: 9404
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - name: data
              mountPath: /var/lib/kafka/data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 10Gi
