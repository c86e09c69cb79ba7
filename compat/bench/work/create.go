package work

import (
	"errors"
	"fmt"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
)

// replicationCreate creates topics of three partitions with three replicas, one at a time, through a broker that is not
// the controller. It times the response, and the moment at which every partition has acknowledged a record.
func replicationCreate(e *Env) (Values, error) {
	const warmUp, measured = 20, 30
	roles, err := e.roles()
	if err != nil {
		return nil, err
	}
	var answered, written []float64
	replicas := [][]int32{rotated(1), rotated(2), rotated(3)}
	err = e.Cluster.Broker(roles[0]).Do(func(c *raw.Conn) error {
		for i := range warmUp + measured {
			name, began := fmt.Sprint(e.topic(), "-", i), time.Now()
			if err := c.CreateAssigned(name, replicas, map[string]string{"min.insync.replicas": "2"}); err != nil {
				return err
			}
			answered = append(answered, milliseconds(time.Since(began)))
			err := e.sweep([]string{name}, len(replicas))
			written = append(written, milliseconds(time.Since(began)))
			if err := errors.Join(err, c.DeleteTopic(name)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return Values{
		"replication-create/ms":      stats.Median(answered[warmUp:]),
		"replication-create/written": stats.Median(written[warmUp:]),
	}, nil
}
