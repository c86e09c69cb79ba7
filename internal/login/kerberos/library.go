package kerberos

// Succeeds runs a call into the library on input that may be malformed, and reports whether it has ended without an
// error or a panic. The error is dropped, because it may quote the input.
func Succeeds(call func() error) (ok bool) {
	defer func() {
		if recover() != nil {
			ok = false
		}
	}()
	return call() == nil
}
