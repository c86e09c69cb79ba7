package web

// ReadChange reads the request of a JSON route that changes something. It refuses parameters other than those
// allowed, decodes the body into v or, if v is nil, refuses one, and reports whether the query asks for a dry run.
func (r *Request) ReadChange(v any, allowed ...string) (dryRun bool, err error) {
	if v == nil {
		err = r.NoBody(allowed...)
	} else if err = r.OnlyParams(allowed...); err == nil {
		err = r.ReadJSON(v, MaxBody)
	}
	if err != nil {
		return false, err
	}
	return r.DryRun()
}
