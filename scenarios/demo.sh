#!/bin/sh
# Shows in a few seconds what orch does: a cluster of five nodes on this machine, a job, a power cut,
# and the repair, with the timing of real nodes. The power cut needs root: for other users, the node is frozen.
# With KEEP=1 the cluster stays up.
set -eu
PATH=$PWD/bin:$PATH

show() { # a command, as a user types it
	printf '\n$ %s\n' "$*"
	"$@"
}

printf '$ eval "$(orch lab up -n 5 --profile lan)"\n'
eval "$(orch lab up -n 5 --profile lan)"
[ "${KEEP:-0}" != 0 ] || trap 'show orch lab down' EXIT
show orch run --name web --replicas 6 --driver process -- sh -c 'while :; do date; sleep 1; done'
show orch ps web
most=$(orch ps web --format '{{.NodeName}}' | sort | uniq -c | sort -rn | awk 'NR == 1 { print $2 }')
show orch lab unplug "$most"
began=$(date +%s)
# A frozen node, which is what unplug leaves without root, would accept queries and never answer them.
ORCH_API=$(orch lab ls -o csv | awk -F, '$2 == "up" { print $3 }' | paste -sd, -)
while orch ps web --format '{{.NodeName}}' | grep -qx "$most"; do sleep 0.1; done
show orch wait web
took=$(($(date +%s) - began))
show orch ps web
if orch lab ls -o csv | grep -q "^$most,frozen,"; then
	printf '\nRepaired after about %d s. The node was only frozen, because a power cut needs Linux, root and iptables.\n' "$took"
	printf 'That takes longer: the kernel still answers for a frozen node, so the others wait for the gossip timeout.\n'
else
	printf '\nRepaired after about %d s, with the timing of real nodes (profile lan).\n' "$took"
fi
if [ "${KEEP:-0}" != 0 ]; then
	printf '\nThe cluster stays up. In your shell: export ORCH_API=%s PATH=%s:$PATH\n' "$ORCH_API" "$PWD/bin"
	printf 'Try: orch explain web.0; orch logs -f web; orch lab heal. make demo-stop ends it.\n'
fi
