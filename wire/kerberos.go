package wire

func (c *conn) beginsKerberos() bool {
	if c.guard == nil || c.guard.phase == LoggedIn {
		return false
	}
	return c.info.Session.BeginKerberos(c.in.buf.b[c.in.r+4])
}
