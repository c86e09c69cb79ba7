// Package budget bounds the memory that the requests of a listener hold together.
//
// A request is charged for what it holds, never for what it announces, so it asks again each time it grows. Requests
// that each hold a part of the limit and each wait for more would wait for ever. So one of them at a time, the favored
// one, gets all that it asks for until it ends.
//
// Bound: used <= limit + what the favored request holds. All others got their bytes while used was at most limit, and
// the favored request is back within the limit before another one is favored.
//
// Progress: whenever the queue is not empty, a request is favored. That request never waits for the budget, and its end
// lets the next in, first come, first served. The user of the package must see to it that it does end, by closing a
// peer that stalls while others wait.
//
// [Budget] and [Waiter] suit an event loop. [Lease] is the same for code that can block.
//
// Locks: Budget.mu is a leaf, and is not taken while memory is left.
package budget
