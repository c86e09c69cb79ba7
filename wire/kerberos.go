package wire

// kerberosSession is a Session that can log in with GSSAPI. Its tokens without a header differ from those of other
// mechanisms: the first may come without a SaslHandshake, one may be empty, and the last gets no response.
type kerberosSession interface {
	// BeginKerberos reports whether a frame before the login, which begins with this byte, is the first token.
	BeginKerberos(first byte) bool
	UsesKerberos() bool
}

func (c *conn) beginsKerberos() bool {
	if c.guard == nil || c.guard.phase == LoggedIn {
		return false
	}
	s, ok := c.info.Session.(kerberosSession)
	return ok && s.BeginKerberos(c.in.buf.b[c.in.r+4])
}

func (c *conn) usesKerberos() bool {
	s, ok := c.info.Session.(kerberosSession)
	return ok && s.UsesKerberos()
}
