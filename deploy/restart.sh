#!/usr/bin/env bash
# Restarts the pods of a cluster on Kubernetes one at a time, which also applies a changed template.
# The arguments go to kubectl, as in: deploy/restart.sh -n dynakv
#
# It evicts the pods, so the PodDisruptionBudget keeps each ready member running until all the
# others are ready. It can be interrupted at any time.
set -euo pipefail

name=dynakv # of the StatefulSet, its label and its budget
kube=(kubectl "$@")
namespace=$("${kube[@]}" get "pdb/$name" -o 'jsonpath={.metadata.namespace}')

# Prints NAME:UID for each pod.
list_pods() {
  "${kube[@]}" get pods -l "app=$name" \
    -o 'jsonpath={range .items[*]}{.metadata.name}:{.metadata.uid}{"\n"}{end}'
}

# evict <name> <UID>: fails if the pod has to wait, or is gone.
evict() {
  local answer
  answer=$(
    "${kube[@]}" create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" -f - 2>&1 <<JSON
{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "$1"},
 "deleteOptions": {"preconditions": {"uid": "$2"}}}
JSON
  ) && return
  [[ $answer =~ TooManyRequests|Conflict|NotFound ]] && return 1
  echo "cannot restart $1: $answer" >&2
  exit 1
}

last_line=
say() { [[ $1 == "$last_line" ]] || echo "$1"; last_line=$1; }

original=$(list_pods)
evicted=
while true; do
  present=$(list_pods)
  remaining=$(grep -Fx "$original" <<<"$present" || true)
  budget=$("${kube[@]}" get "pdb/$name" \
    -o 'jsonpath={.status.disruptionsAllowed} {.status.expectedPods}')
  read -r allowed covered <<<"$budget"
  [[ -n $remaining ]] || ((allowed == 0)) || break
  for pod in $remaining; do
    # A new budget covers no pod until the controller has set its selector.
    ((covered > 0)) || break
    if ((allowed <= 1)) && [[ $evicted != *$pod* ]] && evict "${pod%:*}" "${pod#*:}"; then
      evicted+=" $pod"
      say "restarting ${pod%:*}"
    fi
  done
  if ((allowed > 1 || covered == 0)); then
    say "waiting until the budget allows one eviction at a time; check the controller's log"
  else
    say "waiting until all members are ready; kubectl get pods shows which are not"
  fi
  sleep 2
done
say "all pods have restarted"
