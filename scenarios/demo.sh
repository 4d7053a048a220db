#!/bin/sh
# Shows in a few seconds what orch does: a cluster of five nodes on this machine, a job, a power cut,
# and the repair, with the timing of real nodes. If the lab cannot drop packets, it freezes the node instead, and says why.
# With KEEP=1 the cluster stays up.
#
# set -e sees no failure inside eval, a pipeline or a condition. The output of orch therefore goes into a variable first:
# after an unnoticed failure, ORCH_API could point at the user's own cluster.
set -eu
PATH=$PWD/bin:$PATH
unset ORCH_API ORCH_CONTEXT ORCH_TOKEN ORCH_TOKEN_FILE DOCKER_CONTEXT DOCKER_HOST # these belong to the user's own cluster

show() { # prints a command line so that it can be pasted, and runs it
	printf '\n$ %s\n' "$1"
	eval "$1"
}

printf '$ eval "$(orch lab up -n 5 --profile lan || echo false)"\n'
lab=$(orch lab up -n 5 --profile lan)
if [ "${KEEP:-0}" = 0 ]; then
	trap 'orch lab down' EXIT # prints nothing, so that it also works when the terminal or pipe has been closed
	trap 'exit 130' HUP INT PIPE TERM # some shells run no EXIT trap after a signal
fi
eval "$lab"

show "orch run --name web --replicas 6 --driver process -- sh -c 'while :; do date; sleep 1; done'"
show 'orch ps web'
placed=$(orch ps web --format '{{.NodeName}}')
most=$(echo "$placed" | sort | uniq -c | sort -rn | awk 'NR == 1 { print $2 }')
show "orch lab unplug $most"
began=$(date +%s)

# A frozen node would accept queries and never answer them.
nodes=$(orch lab ls -o csv)
ORCH_API=$(echo "$nodes" | awk -F, '$2 == "up" { print $3 }' | paste -sd, -)
: "${ORCH_API:?no node of the lab is up}"

while echo "$placed" | grep -qx "$most"; do
	sleep 0.1
	placed=$(orch ps web --format '{{.NodeName}}')
done
show 'orch wait web'
took=$(($(date +%s) - began))
show 'orch ps web'

if echo "$nodes" | grep -q "^$most,frozen,"; then
	printf '\nRepaired after about %d s. The node was only frozen: the warning above names what a power cut requires.\n' "$took"
	printf 'A freeze takes longer: the kernel still answers for a frozen node, so the others wait for the gossip timeout.\n'
else
	printf '\nRepaired after about %d s, with the timing of real nodes (profile lan).\n' "$took"
fi

if [ "${KEEP:-0}" = 0 ]; then
	trap - EXIT
	show 'orch lab down'
else
	printf '\nThe cluster stays up. In your shell: export ORCH_API=%s PATH=%s:$PATH\n' "$ORCH_API" "$PWD/bin"
	printf 'Try: orch explain web.0; orch logs -f web; orch lab heal. make demo-stop ends it.\n'
fi
