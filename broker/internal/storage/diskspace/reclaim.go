package diskspace

import "gregor/internal/files/spare"

// keepSpare takes the space that deleting needs on a full disk, and replaces what it has used.
func (g *Guard) keepSpare() {
	for _, dir := range g.Dirs {
		spare.Keep(dir)
	}
}
