package limit

import (
	"errors"
	"fmt"
)

// The limits.
const (
	Size    = 1 << 20   // bytes of one schema
	Depth   = 200       // levels of nesting in a schema or a record
	Name    = 1024      // bytes of a name, which parsers copy into the name of everything below it
	Decoded = 16 << 20  // bytes of a record as JSON
	Values  = 500_000   // values in a JSON document that is read into memory
	Steps   = 2_000_000 // of one operation; a step is about one lookup in a map
)

var (
	// ErrTooLarge reports a size or a depth over its limit.
	ErrTooLarge = errors.New("too large")
	// ErrTooComplex reports a spent Budget.
	ErrTooComplex = errors.New("too complex")
)

// Check returns ErrTooLarge if there are more than most of something.
func Check(n, most int, what string) error {
	if n > most {
		return fmt.Errorf("%w: %d %s, and the limit is %d", ErrTooLarge, n, what, most)
	}
	return nil
}

// CheckDepth returns ErrTooLarge if depth exceeds Depth.
func CheckDepth(depth int) error {
	if depth > Depth {
		return fmt.Errorf("%w: more than %d levels of nesting", ErrTooLarge, Depth)
	}
	return nil
}

// RecordTooLarge returns the error for a record that does not fit into maxSize bytes when it is decoded.
func RecordTooLarge(maxSize int) error {
	return fmt.Errorf("%w: the decoded record takes more than %d bytes", ErrTooLarge, maxSize)
}

// Budget counts the steps of one operation. The zero value has spent none.
type Budget struct{ spent int }

// Spend counts n steps, and reports whether the operation may go on.
func (b *Budget) Spend(n int) bool {
	b.spent = min(b.spent+min(n, Steps+1), Steps+1)
	return b.spent <= Steps
}

// Descend counts a step of a recursion. It spends the whole budget if the recursion is so deep that its stack matters.
func (b *Budget) Descend(depth int) bool {
	if depth > 10*Depth {
		return b.Spend(Steps + 1)
	}
	return b.Spend(1)
}

// Err returns ErrTooComplex if the budget is spent.
func (b *Budget) Err(operation string) error {
	if b.spent > Steps {
		return fmt.Errorf("%w: %s takes more than %d steps; simplify the schema", ErrTooComplex, operation, Steps)
	}
	return nil
}
