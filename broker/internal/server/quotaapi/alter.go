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
	"gregor/broker/quota"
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
	for i := range r.Entries {
		in := &r.Entries[i]
		name := formatEntity(in.Entity)
		var err error
		switch times := count[name]; {
		case times == 0: // answered already
			continue
		case denied != nil:
			err = denied
		case times > 1 || len(api.Duplicates(in.Ops, opKey)) > 0:
			err = kafkaerr.New(kerr.InvalidRequest, "Ignoring duplicate entity ClientQuotaEntity(entries=%s)", name)
		default:
			err = s.alter(ctx, req, in, r.ValidateOnly)
		}
		count[name] = 0
		out := kmsg.NewAlterClientQuotasResponseEntry()
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		out.Entity = responseEntity(in.Entity)
		resp.Entries = append(resp.Entries, out)
	}
	return resp
}

func opKey(op *kmsg.AlterClientQuotasRequestEntryOp) string { return op.Key }

func (s *Store) alter(
	ctx context.Context, req api.Request, in *kmsg.AlterClientQuotasRequestEntry, validateOnly bool,
) error {
	entity, err := parseEntity(in.Entity)
	if err != nil {
		return err
	}
	if err := checkOps(entity, in.Ops); err != nil || validateOnly {
		return err
	}
	edit := func(keys configsync.Keys) (configsync.Keys, error) {
		for _, op := range in.Ops {
			switch kind, isQuota := quota.KindOf(op.Key); {
			case !op.Remove:
				keys[op.Key] = formatQuota(kind, op.Value)
			case isQuota: // and not a SCRAM credential
				delete(keys, op.Key)
			}
		}
		return keys, nil
	}
	made := configsync.Change{Public: configsync.AllPublic}
	if err := s.Entities.Update(ctx, entity.Path(), false, made.Record(edit)); err != nil {
		return err
	}
	made.Log(s.logger, "quotas changed", slog.String("entity", entity.String()), req.Sender())
	return nil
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
