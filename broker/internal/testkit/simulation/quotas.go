package simulation

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// writerID is the client id of the writers. The checks have another, so that no quota holds them up.
const writerID = "writer"

// beginQuotas gives the writers and the consumers quotas that their usual traffic exceeds.
func (r *run) beginQuotas(*node) func() {
	// A large batch or a backlog must not throttle a client for longer than it has to catch up.
	rate := oneOf(r.random, 256, 1024.0)
	if r.draw.isTight() || r.draw.has(largeBatches) {
		rate = 64 << 10
	}
	r.journal.printf("limit the clients to %v bytes a second", rate)
	ids := []string{writerID}
	for _, t := range r.live {
		for _, c := range t.consumers {
			ids = append(ids, c.name)
		}
	}
	attempt(r, r.runningNode(), quotaRequest(ids, rate), quotaCode)
	r.unfinished = append(r.unfinished, func() { administer(r, "removing the quotas", quotaRequest(ids, 0), quotaCode) })
	return func() { attempt(r, r.runningNode(), quotaRequest(ids, 0), quotaCode) }
}

// quotaRequest limits the bytes that clients write and read in a second. With 0 it removes those limits.
func quotaRequest(clientIDs []string, rate float64) *kmsg.AlterClientQuotasRequest {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	for _, id := range clientIDs {
		req.Entries = append(req.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &id}},
			Ops: []kmsg.AlterClientQuotasRequestEntryOp{
				{Key: "producer_byte_rate", Value: rate, Remove: rate == 0},
				{Key: "consumer_byte_rate", Value: rate, Remove: rate == 0},
			},
		})
	}
	return req
}

func quotaCode(resp *kmsg.AlterClientQuotasResponse) (code int16) {
	for _, e := range resp.Entries {
		code = cmp.Or(code, e.ErrorCode)
	}
	return code
}
