package cluster

import (
	"context"
	"fmt"
	"path"
	"strings"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/reassign"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

const drainDirHelp = `

With --log-dir, it cordons one log directory of a running broker instead, and moves
its replicas to that broker's other directories. After Ctrl-C, run it again.`

func (m *mover) drainDir(ctx context.Context, ids []int32, dir string) error {
	if len(ids) > 1 {
		return fmt.Errorf("--log-dir is for one broker, not for %s; run the command for each", list(ids))
	}
	c, err := topology.Load(ctx, m.Session)
	if err != nil {
		return err
	}
	if !c.IsUp(ids[0]) {
		return fmt.Errorf("broker %d is not running; start it, or name one of %v", ids[0], c.Running())
	}
	drain := reassign.DirDrain{Session: m.Session, Broker: ids[0], Dir: path.Clean(dir), Rate: m.rate}
	plan, err := drain.Plan(ctx)
	if err != nil {
		return err
	}
	return m.Execute(ctx, admin.Change{
		Plan:     plan.Moves,
		Show:     func(p *terminal.Page) { showDirMoves(p, plan.Moves) },
		Question: fmt.Sprintf("Cordon %s and move %s?", drain.Dir, terminal.Count(len(plan.Moves), "partition")),
		Apply:    func(ctx context.Context) error { return drain.Run(ctx, plan) },
		Long:     true,
		Done:     m.Advicef("%s", dirDrained(drain, plan.Cordoned)),
	})
}

func showDirMoves(p *terminal.Page, moves []reassign.DirMove) {
	if len(moves) > 0 {
		p.Row("PARTITION", "TO", "COPY")
		showRows(p, moves, func(m reassign.DirMove) placement.ID { return m.ID }, func(m reassign.DirMove) {
			p.Row(m.ID, m.To, inventory.Size(m.Bytes))
		})
		p.Linef("")
	}
	var bytes inventory.Size
	for _, m := range moves {
		bytes += inventory.Size(m.Bytes)
	}
	p.Linef("%s, %v to copy.", terminal.Count(len(moves), "partition"), bytes)
}

// dirDrained says what is left to do. The cordon ends last, because the empty directory would get every new partition.
func dirDrained(d reassign.DirDrain, stillCordoned []string) advice.Text {
	uncordon := []any{"--broker", d.Broker, "--unset", changes.CordonKey}
	if len(stillCordoned) > 0 {
		uncordon = []any{"--broker", d.Broker, changes.CordonKey + "=" + strings.Join(stillCordoned, ",")}
	}
	return advice.Textf("%s is cordoned and has no replicas. To remove it, stop the broker. If it holds the metadata, "+
		"gregor-meta.db or gregor-quorum, copy the whole directory to a disk that stays, and set metadata.log.dir to "+
		"the copy. Take it out of log.dirs and metadata.log.dir. If you have copied gregor-meta.db, declare that with "+
		"gregor repair copied_broker moved --config FILE. Start the broker, and then end the cordon with %s",
		d.Dir, advice.Command("config set", uncordon...))
}
