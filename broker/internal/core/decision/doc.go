// Package decision describes what waits for a person: a loss to accept, a history to choose, data to delete.
//
// The package that knows of such a thing offers it as an [Item] from a [Source], with the functions that carry out its
// choices. Package operate/repairapi lists the items for gregor repair, checks rights, and calls those functions.
package decision
