package boltfile

import "os"

// layout says which pages the last transaction of a file uses.
type layout struct {
	metaPage
	used []bool // by page id; false for the meta pages
}

func readLayout(f *os.File) (layout, error) {
	m, err := newestMeta(f)
	if err != nil {
		return layout{}, err
	}
	c, err := newChecker(f, m)
	if err != nil {
		return layout{}, err
	}
	free, err := c.claimFreePages(m)
	if err != nil {
		return layout{}, err
	}
	used := make([]bool, m.Pages)
	for id := metaPages; id < len(used); id++ {
		used[id] = true
	}
	for _, id := range free {
		used[id] = false
	}
	return layout{m, used}, nil
}

func (l *layout) uses(id int) bool { return id < len(l.used) && l.used[id] }

func (l *layout) offset(id int) int64 { return int64(id) * int64(l.PageSize) }
