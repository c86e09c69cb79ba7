package broker

import (
	"gregor/broker/internal/api"
	"gregor/broker/internal/conversion"
)

type conversions struct{ *conversion.Counter }

func (c conversions) produced(by conversion.Client, records, bytes int64) {
	c.Produced(by, records, bytes)
}
func convertingFor(req api.Request, _ string) conversion.Client { return conversion.ClientOf(req) }
