package kubernetes

import (
	"fmt"
	"testing"

	"gregor/compat/internal/long"
)

func TestUpgradeBesidePodsThatAreDown(t *testing.T) {
	if long.Only(t); !isolate(t) {
		return
	}
	c := startCluster(t)
	const values = "minReadySeconds: 0\n"
	c.mustUpgrade(values)
	c.awaitRollout("the installation", 3)

	// Pods that have found no machine can be removed again.
	c.full.Store(true)
	c.mustUpgrade(values + "replicas: 5")
	c.awaitSet("two pending pods", setStatus{Replicas: 5, UpdatedReplicas: 5, ReadyReplicas: 3})
	c.refuseUpgrade(values+"config: {num.partitions: 2}", "only 3 of 5 pods are ready")
	c.mustUpgrade(values)
	c.awaitRollout("three pods again", 3)
	c.full.Store(false)

	// A rollout whose last step leaves a pod down never counts as finished, but the next one would begin with another pod.
	const changed = values + "config: {num.partitions: 2}\n"
	c.refuseUpgrade(changed+"stopped: [0]", "an upgrade of its own")
	c.mustUpgrade(changed + "stopped: [0]\nallowUnreadyUpgrade: true")
	c.awaitSet("a stopped pod", setStatus{Replicas: 3, UpdatedReplicas: 3, ReadyReplicas: 2})
	c.refuseUpgrade(values+"stopped: [0]", "only 2 of 3 pods are ready")
	c.mustUpgrade(changed)
}

type setStatus struct{ Replicas, UpdatedReplicas, ReadyReplicas int }

func (c *cluster) awaitSet(what string, want setStatus) {
	c.t.Helper()
	await(c.t, what, func() error {
		var set struct{ Status setStatus }
		must(c.t, c.call("GET", grouped("apps/v1", "statefulsets/gregor"), "", &set))
		if set.Status != want {
			return fmt.Errorf("the StatefulSet has %+v", set.Status)
		}
		return nil
	})
}
