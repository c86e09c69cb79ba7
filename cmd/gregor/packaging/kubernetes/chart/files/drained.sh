# Fails unless the nodes from $TO to $FROM - 1 have no replicas. It reads the metrics, which need no login.
set -u

# metric NODE NAME prints nothing if the node does not run.
metric() { wget -q -T 3 -Y off -O - "http://$NAME-$1.$NAME:9404/metrics" 2>/dev/null | sed -n "s/^$2 //p"; }

# complete reports whether the nodes that stay see every replica of every partition in sync.
complete() {
	for staying in $(seq 0 $((TO - 1))); do
		[ "$(metric "$staying" gregor_partitions_under_replicated)" = 0 ] || return 1
		[ "$(metric "$staying" gregor_cluster_partitions_leaderless)" = 0 ] || return 1
	done
}

obstacle() {
	for node in $leaving; do
		replicas=$(metric "$node" gregor_partitions)
		if [ -n "$replicas" ]; then
			[ "$replicas" = 0 ] || echo "node $node still has $replicas replicas"
		elif ! complete; then
			echo "node $node does not respond, and may have replicas that the others lack"
		fi
	done
}

leaving=$(seq "$TO" $((FROM - 1)) | xargs)
# A node deletes its replicas a moment after the drain has ended.
for _ in 1 2 3 4 5; do
	found=$(obstacle)
	[ -n "$found" ] || exit 0
	sleep 2
done
echo "$found"
echo "replicas=$TO would stop partitions: run gregor cluster drain $leaving, and upgrade again." \
	"If these nodes are drained, or have never run, and this pod cannot reach the others, add --no-hooks."
exit 1
