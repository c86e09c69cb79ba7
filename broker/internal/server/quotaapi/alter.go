package quotaapi

import (
	"context"
	"log/slog"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/limits/quota"
)

// AlterClientQuotas (key 49), versions 0 and 1. Each entry succeeds or fails by itself, and takes effect at once.

func (s *Store) handleAlter(ctx context.Context, req api.Request, r *kmsg.AlterClientQuotasRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterClientQuotasResponse()
	resp.Entries = make([]kmsg.AlterClientQuotasResponseEntry, 0, len(r.Entries))
	denied := req.Check(api.AlterConfigs, api.Cluster())
	count := make(map[string]int, len(r.Entries))
	for i := range r.Entries {
		count[formatEntity(r.Entries[i].Entity)]++
	}
	var changes []*change
	var accepted []*configsync.Update
	for i := range r.Entries {
		in := &r.Entries[i]
		name := formatEntity(in.Entity)
		c := &change{in: in, made: configsync.Change{Public: configsync.AllPublic}}
		switch times := count[name]; {
		case times == 0: // answered already
			continue
		case denied != nil:
			c.Err = denied
		case times > 1 || len(api.Duplicates(in.Ops, opKey)) > 0:
			c.Err = kafkaerr.New(kerr.InvalidRequest, "Ignoring duplicate entity ClientQuotaEntity(entries=%s)", name)
		default:
			c.Err = c.prepare()
		}
		count[name] = 0
		changes = append(changes, c)
		if c.Err == nil && !r.ValidateOnly {
			accepted = append(accepted, &c.Update)
		}
	}
	s.Entities.UpdateAll(ctx, accepted)
	for _, c := range changes {
		if c.Err == nil {
			c.made.Log(s.logger, "quotas changed", slog.String("entity", c.entity.String()), req.Sender())
		}
		out := kmsg.NewAlterClientQuotasResponseEntry()
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(c.Err), kafkaerr.Message(c.Err)
		out.Entity = responseEntity(c.in.Entity)
		resp.Entries = append(resp.Entries, out)
	}
	return resp
}

func opKey(op *kmsg.AlterClientQuotasRequestEntryOp) string { return op.Key }

// change is one entry of a request.
type change struct {
	configsync.Update
	in     *kmsg.AlterClientQuotasRequestEntry
	entity quota.Entity
	made   configsync.Change
}

// prepare checks the entry and makes an update of it.
func (c *change) prepare() (err error) {
	if c.entity, err = parseEntity(c.in.Entity); err != nil {
		return err
	}
	c.Path, c.Edit = c.entity.Path(), c.made.Record(c.edit)
	return checkOps(c.entity, c.in.Ops)
}

func (c *change) edit(keys configsync.Keys) (configsync.Keys, error) {
	for _, op := range c.in.Ops {
		switch kind, isQuota := quota.KindOf(op.Key); {
		case !op.Remove:
			keys[op.Key] = formatQuota(kind, op.Value)
		case isQuota: // and not a SCRAM credential
			delete(keys, op.Key)
		}
	}
	return keys, nil
}

func checkOps(entity quota.Entity, ops []kmsg.AlterClientQuotasRequestEntryOp) error {
	for _, op := range ops {
		if op.Remove {
			continue
		}
		kind, ok := quota.KindOf(op.Key)
		if !ok || entity.CheckKind(kind) != nil {
			return kafkaerr.New(kerr.InvalidRequest, "Invalid configuration key %s", op.Key)
		}
		if problem := kind.Problem(op.Value); problem != "" {
			return kafkaerr.New(kerr.InvalidRequest, "%s", problem)
		}
	}
	return nil
}

// formatQuota returns a quota as Kafka stores it.
func formatQuota(k quota.Kind, v float64) string {
	text := strconv.FormatFloat(v, 'f', -1, 64)
	if (k == quota.Request || k == quota.Mutation) && !strings.Contains(text, ".") {
		text += ".0"
	}
	return text
}
