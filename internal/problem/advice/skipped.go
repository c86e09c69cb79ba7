package advice

// SkippedOffsets is for the operator of a log that skips the offsets of lost records.
const SkippedOffsets = "A reader that advances by a number of offsets for each step can take days to cross skipped " +
	"offsets. In Spark, run the query from its checkpoint without maxOffsetsPerTrigger until it has crossed them."
