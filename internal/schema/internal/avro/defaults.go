package avro

// checkDefaults forgets the defaults that do not fit their types, since no reader can use them. It also limits their
// size: the default of a record takes the defaults of its omitted fields, so it can double with each type.
func (s *Schema) checkDefaults() error {
	e := encoder{inDefault: true}
	var unusable []*field
	for _, n := range s.named {
		for i, f := range n.fields {
			if e.out = e.out[:0]; f.hasDefault && e.value(f.typ, f.fallback, 0) != nil {
				unusable = append(unusable, &n.fields[i])
			}
		}
	}
	for _, f := range unusable {
		f.hasDefault, f.badDefault = false, true
	}
	return e.budget.Err("expanding the defaults")
}
