package monitoring

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
)

func writeAuthorization(p *page, src *Sources) {
	p.gauge("gregor_acls", "ACLs that this broker enforces.").set(int64(src.ACLs()))
	denied := p.counter("gregor_authorization_denied_total", "Operations that the authorizer has denied.")
	src.Denials(func(t kmsg.ACLResourceType, op kmsg.ACLOperation, n int64) {
		denied.add(labels("resource_type", t.String(), "operation", api.OperationName(op)), n)
	})
}
