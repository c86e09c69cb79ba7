package memberset

// Counts is a multiset, for indexes of the members. It has no entries of zero.
type Counts[K comparable] map[K]int

// Add changes the count of a key by n. It reports whether the key has appeared or disappeared.
func (c Counts[K]) Add(key K, n int) bool {
	before := c[key]
	if before+n == 0 {
		delete(c, key)
		return true
	}
	c[key] = before + n
	return before == 0
}
