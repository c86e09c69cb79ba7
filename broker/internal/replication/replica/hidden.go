package replica

// Hidden reports whether the topic is being restored in place of a deleted one. Clients and groups are not told of it
// until it has its records and the groups have their positions, because running consumers would start over.
func (t *Topic) Hidden() bool {
	conf := t.Config()
	return conf.Restoring && conf.Readable != nil
}
