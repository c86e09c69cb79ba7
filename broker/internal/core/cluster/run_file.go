package cluster

// RunFile is written to every log directory at each start in a cluster, wherever the metadata is. Its existence marks
// the directory as that of a node, which package metadatadir enforces. Package repair owns its content.
const RunFile = "gregor-run.json"
