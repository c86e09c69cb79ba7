package listing

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

type row struct {
	name string
	size int
}

func table() Table[row] {
	return Table[row]{
		Name:    func(r *row) string { return r.name },
		Columns: map[string]func(*row) Value{"size": func(r *row) Value { return Number(r.size) }},
	}
}

func randomRows(random *rand.Rand, n int) (rows []row) {
	for _, i := range random.Perm(n) {
		rows = append(rows, row{fmt.Sprint([]string{"Orders-", "\xff/"}[i%2], i), random.IntN(5)})
	}
	return rows
}

// Following the cursors through the merged pages of three brokers gives what filtering and sorting all rows gives.
func TestPagesMakeTheWholeList(t *testing.T) {
	byName := func(a, b row) int { return strings.Compare(a.name, b.name) }
	orders := map[string]func(a, b row) int{
		"":      byName,
		"-name": func(a, b row) int { return byName(b, a) },
		"size":  func(a, b row) int { return cmp.Or(a.size-b.size, byName(a, b)) },
		"-size": func(a, b row) int { return cmp.Or(b.size-a.size, byName(a, b)) },
	}
	for seed := range uint64(50) {
		for sort, compare := range orders {
			random := rand.New(rand.NewPCG(seed, 0))
			rows := randomRows(random, random.IntN(80))
			q := Query{Search: []string{"", "oRDERS"}[seed%2], Sort: sort, Limit: 1 + random.IntN(10)}
			unwanted := func(r row) bool { return q.Search != "" && r.name[0] != 'O' }
			want := slices.DeleteFunc(slices.Clone(rows), unwanted)
			slices.SortFunc(want, compare)

			var got []row
			for more := true; more; {
				var parts []Page[row]
				for part := range slices.Chunk(rows, len(rows)/3+1) {
					p, _ := table().Page(part, q) // Merge has the same error
					parts = append(parts, p)
				}
				p, err := table().Merge(parts, q)
				more = p.Next != ""
				if err != nil || p.Items == nil || p.Total != len(want) || more && len(p.Items) != q.Limit {
					t.Fatalf("seed %d, %+v: got %+v, %v", seed, q, p, err)
				}
				got, q.After = append(got, p.Items...), p.Next
			}
			if !slices.Equal(got, want) {
				t.Fatalf("seed %d, sort %q: got %v, want %v", seed, sort, got, want)
			}
		}
	}
}

func TestBadQueries(t *testing.T) {
	for q, want := range map[Query]string{
		{Sort: "age"}:                      "one of name, size",
		{Limit: MaxLimit + 1}:              "from 1 to 1000",
		{Limit: -1}:                        "from 1 to 1000",
		{After: "orders"}:                  "leave it out",
		{After: position{}.cursor("size")}: "the same sort",
	} {
		_, err := table().Page(nil, q)
		if !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", q, err, want)
		}
	}
}

func FuzzCursor(f *testing.F) {
	f.Add(position{Value{1.5, "text"}, "name"}.cursor("size"))
	f.Add("BXNpemU")
	f.Fuzz(func(t *testing.T, cursor string) {
		if p, ok := parseCursor(cursor, "size"); ok {
			if again, ok := parseCursor(p.cursor("size"), "size"); !ok || again.cursor("size") != p.cursor("size") {
				t.Errorf("%+v comes back as %+v", p, again)
			}
		}
	})
}

func BenchmarkPageOf100000(b *testing.B) {
	rows := randomRows(rand.New(rand.NewPCG(1, 0)), 100_000)
	for name, q := range map[string]Query{"name": {}, "size": {Sort: "-size"}, "search": {Search: "orders-1"}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := table().Page(rows, q); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
