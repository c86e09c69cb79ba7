package wire

func (c *conn) reportAnswer(s *slot) {
	if s.req.Key != keyProduce && c.srv.cfg.Answered != nil && !c.exempt && s.req.Body != nil {
		c.srv.cfg.Answered(&s.req, s.response())
	}
}

// noteOversized adds the key to the ending of a frame above the limit, if its start b shows a Produce request. Four
// bytes of any other protocol can look like a large length too.
func (c *conn) noteOversized(e *ending, b []byte) {
	h, _, err := parseHeader(b[4:], false)
	switch {
	case err == nil && h.key == keyProduce && (len(h.clientID) > 0 || !c.first):
		c.clientID = string(h.clientID)
		e.key, e.version = h.key, h.version
	case len(b) < 4+minFrame && !c.first:
		// The header has not arrived, but this is a Kafka client, and no other request gets so large.
		e.key = keyProduce
	}
}

func (c *conn) reportRefusal(e *ending) {
	if c.srv.cfg.ProduceRefused == nil || e.key != keyProduce {
		return
	}
	tooLarge := e.reason == reasonBadFrame || e.noMemory
	if tooLarge || e.reason == reasonUnparsable || e.reason == reasonUnsupported {
		req := &Request{Key: e.key, Version: e.version, ClientID: c.clientID, Conn: &c.info}
		c.srv.cfg.ProduceRefused(req, tooLarge, e.detail)
	}
}
