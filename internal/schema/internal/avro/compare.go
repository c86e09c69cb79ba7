package avro

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// CanRead returns the first reason why s cannot read the data of writer.
func (s *Schema) CanRead(writer *Schema) ([]string, error) {
	if s.clash != "" && s.normalized != writer.normalized {
		return []string{s.clash}, nil
	}
	if err := checkCost(s, writer); err != nil {
		return nil, err
	}
	r, readerErr := s.compiled()
	w, writerErr := writer.compiled()
	if err := cmp.Or(readerErr, writerErr); err != nil {
		return nil, err
	}
	err := avro.CheckCompatibility(w, r)
	problem, ok := errors.AsType[*avro.CompatibilityError](err)
	if !ok {
		return nil, err
	}
	place := "field " + strings.TrimPrefix(problem.Path, ".")
	if problem.Path == "(root)" {
		place = "the top-level type"
	}
	return []string{place + ": " + s.rule(problem)}, nil
}

func (s *Schema) rule(p *avro.CompatibilityError) string {
	if p.WriterType != "" {
		return fmt.Sprintf("%s (the reader has %s, and the writer has %s)", p.Detail, p.ReaderType, p.WriterType)
	}
	if f := badDefaultAt(s.root, strings.TrimPrefix(p.Path, "."), new(limit.Budget)); f != nil {
		fix := "correct the default"
		if f.fallback == nil {
			fix += `, or make the type a union that begins with "null"`
		}
		return fmt.Sprintf("the writer lacks it, and the reader's default %.60s does not fit the type %s; %s",
			jsondoc.Print(f.fallback), describe(f.typ), fix)
	}
	return "the reader has no default for it, and the writer lacks it; give the field a default"
}

// badDefaultAt returns the field at a path below n if its default does not fit. A path does not name branches of unions.
func badDefaultAt(n *node, path string, budget *limit.Budget) *field {
	if path == "" || !budget.Spend(1+len(n.fields)+len(n.children)) {
		return nil
	}
	step, rest, _ := strings.Cut(path, ".")
	for i, f := range n.fields {
		if f.name == path && f.badDefault {
			return &n.fields[i]
		} else if f.name == step {
			return badDefaultAt(f.typ, rest, budget)
		}
	}
	if n.kind == "union" {
		rest = path
	}
	for _, child := range n.children {
		if f := badDefaultAt(child, rest, budget); f != nil {
			return f
		}
	}
	return nil
}

// checkCost estimates the library's check from above, because it cannot be interrupted. The check visits each pair of
// types with matching names at most once, and copies the path from the root at every step.
func checkCost(reader, writer *Schema) error {
	const bytesPerStep = 1024
	written := map[string][]extent{}
	for name, n := range writer.named {
		written[shortName(name)] = append(written[shortName(name)], measure(n))
	}
	var budget limit.Budget
	steps, path := 0, 0
	for name, n := range reader.named {
		r := measure(n)
		for _, name := range append([]string{name}, n.aliases...) {
			for _, w := range written[shortName(name)] {
				cost := r.size + w.size + r.fieldAliases*w.widestField
				if !budget.Spend(cost) {
					return budget.Err("the comparison")
				}
				steps, path = steps+cost, path+r.longestPath
			}
		}
	}
	budget.Spend(steps * path / bytesPerStep)
	return budget.Err("the comparison")
}

// extent describes a type without the named types inside it.
type extent struct{ size, widestField, fieldAliases, longestPath int }

func measure(n *node) extent {
	e := extent{size: 1 + len(n.symbols) + len(n.aliases)}
	add := func(child *node, step string) {
		inner := extent{size: 1 + len(child.aliases)}
		if !isNamed(child.kind) {
			inner = measure(child)
		}
		e.size += inner.size
		e.widestField = max(e.widestField, inner.size)
		e.longestPath = max(e.longestPath, 1+len(step)+inner.longestPath)
	}
	for _, child := range n.children {
		add(child, "values")
	}
	for _, f := range n.fields {
		add(f.typ, f.name)
		e.fieldAliases += len(f.aliases)
	}
	e.size += e.fieldAliases
	return e
}
