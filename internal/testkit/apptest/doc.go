// Package apptest is one application that uses every feature at once, with the invariants that its owner would state.
// The simulation and the tests of the real binary run it through faults, and move it between clusters.
//
//	app := apptest.New(options)
//	app.Install(ctx, primary)
//	app.Start(ctx, primary)
//	app.Check(ctx)
//	app.Stop()
//	... promote the standby ...
//	app.Moved(apptest.Move{Path: inventory.Promote, Flags: flags})
//	app.Start(ctx, standby)
//	app.Check(ctx)
//
// The application numbers its sales. Each sale is an order, a job and a reminder:
//
//	orders (with schemas) ─┬─ the bank, in transactions ─► ledger (tiered), table (compacted)
//	                       └─ a classic, a consumer and a streams group, and a reader without a group
//	jobs ─── a share group ─► dead letters
//	later ── the broker, after a delay ─► reminders
//
// Its clients are franz-go's, and log in as a user with ACLs and a quota. It sees a cluster only through Kafka's
// protocol, and works on the virtual time of testing/synctest too. One goroutine at a time may call the methods of an
// [App]. docs/design/application-test.md lists the invariants.
package apptest
