// Package serve is what gregor serve needs around the broker. These parts concern the whole process, so package broker
// leaves them to its caller:
//
//   - [DurabilityRisk] recognizes file systems on which a power cut can lose synced data.
//   - [LogWriter] keeps an output that hangs from stopping the broker.
//   - [Journal] gives log lines their priorities, and [CausedBySettings] tells systemd when a retry is useless.
//   - [ListenForReloads] and [RequestReload] carry gregor config reload to the running broker.
//   - [CheckContainer] is the image's health check, and [Zone] finds the rack of a pod.
//   - [PaceGC] and [CalmSysmon] save CPU that Go's runtime would take.
//
// Package mounts keeps the broker off the mount points of absent disks.
//
// Package kafkaenv has the defaults that Kafka's container images derive from their environment.
package serve
