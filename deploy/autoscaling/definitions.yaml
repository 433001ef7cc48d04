# What a cluster administrator applies once, before cluster.yaml; see docs/operations/scaling.md.
apiVersion: v1
kind: Namespace
metadata:
  name: dynakv
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dynakvclusters.scaling.dynakv.internal
spec:
  group: scaling.dynakv.internal
  scope: Namespaced
  names: {kind: DynaKVCluster, plural: dynakvclusters, singular: dynakvcluster}
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - {name: Desired, type: integer, jsonPath: .spec.replicas}
        - {name: Members, type: integer, jsonPath: .status.replicas}
        - {name: State, type: string, jsonPath: .status.state}
        - {name: Message, type: string, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              default: {}
              properties:
                replicas:
                  description: The desired number of members. Each needs a certificate.
                  type: integer
                  default: 3
                  minimum: 3
                  maximum: 12
            status:
              type: object
              properties:
                replicas: {type: integer, description: The present number of members.}
                state: {type: string}
                message: {type: string}
                observedGeneration: {type: integer}
                selector:
                  description: Empty while data moves, which suspends a HorizontalPodAutoscaler.
                  type: string
                markedVolumes:
                  description: The UID of each claim whose node was asked to leave.
                  type: object
                  additionalProperties: {type: string}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: dynakv-shrinking
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [dynakv]
  validations:
    # A Scale omits a count of 0.
    - expression: >-
        object.?spec.?replicas.orValue(0) >= oldObject.?spec.?replicas.orValue(0) ||
        request.userInfo.username == 'system:serviceaccount:' + request.namespace + ':dynakv-controller'
      message: >-
        members must hand over their data before they stop;
        use kubectl scale dynakvcluster/dynakv instead
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: dynakv-shrinking
spec:
  policyName: dynakv-shrinking
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: dynakv}
