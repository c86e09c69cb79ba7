// Package sharefetch serves ShareFetch and ShareAcknowledge, versions 1 and 2 (KIP-932). It drives the state machine of
// package sharepartition for each share group and partition that this broker leads.
//
//   - A response has only the batches that hold acquired records, as ranges of segment files. Batches in older message
//     formats are sent as they are stored. Reads end at the high watermark, or at the last stable offset for a group
//     that reads committed records.
//   - An acknowledgement is answered once it is durable. A ShareFetch acquires its next records meanwhile.
//   - Requests that wait for a share partition are served in the order of their arrival. An append, a release or room
//     in the window wakes only the first, which wakes the next if it has left records.
//   - A fetch does not wait long for room in the window if its own member has records to acknowledge.
//   - A last delivery is the only record of its response, and the member gets no further record from this broker while
//     it holds that one. It may still hold records of earlier responses.
//   - A share partition is loaded by its first fetch. The start offset that share.auto.offset.reset chooses is stored
//     before any record is delivered, so it is chosen only once.
//   - A share partition is unloaded when the leadership ends, when the share coordinator fences it, when its group has
//     no session here any more, and when nobody has used it for five minutes. The last two wait for back-offs to end.
//   - A session that adds a loaded share partition has it compared with the stored state, in case the offsets were
//     altered or deleted.
//   - A member needs READ on the group and on each topic. Rights are checked again after a wait.
//   - A response that exceeds the fetch quota is sent all the same, because its records are locked and their delivery
//     is counted. Those who share the quota then get no records until it has caught up, but can acknowledge.
//
// Locks, outermost first:
//   - sharePartition.mu: held over events of the machine and reads of batch headers, but never over a sync
//   - table.mu, queue.mu, the lock of the sessions and those of a log: leaves
//
// A request runs on its connection's goroutine. A share partition has a timer, and a goroutine while it loads.
// Handler.Stop ends both.
package sharefetch
