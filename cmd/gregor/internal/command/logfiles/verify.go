package logfiles

import (
	"errors"
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/log"
)

type report struct {
	Segments int       `json:"segments"`
	Bytes    int64     `json:"bytes"`
	Batches  int64     `json:"batches"`
	Records  int64     `json:"records"`
	Problems []problem `json:"problems"`
}

type problem struct {
	File     string `json:"file"`
	Position int64  `json:"position"`
	Size     int64  `json:"size"`
	Error    string `json:"error"`
}

func verifyCommand(s terminal.Streams) *cobra.Command {
	var format terminal.Format
	c := &cobra.Command{
		Use:   "verify PATH...",
		Short: "Check segment files for damage",
		Long: `Checks the checksum, records and offsets of every batch. A path is a segment, a
partition's directory or a data directory. The first damage in each file is
reported with its position, and makes the exit code 1.`,
		Example: `  gregor data log verify /var/lib/gregor
  gregor data log verify /backup/orders-* --format json`,
		Args: usage.Args,
		RunE: func(_ *cobra.Command, paths []string) error {
			segments, err := find(paths)
			if err != nil {
				return err
			}
			advice := "restore damaged files from a replica or a backup"
			if warnOfCommitLogs(s, segments) {
				advice = "replay the commit log first, which repairs what a power cut has torn, and verify again"
			}
			r := verify(segments, terminal.NewProgressBar(s, "Verifying", terminal.Bytes))
			if err := format.Print(s.Out, r, r.print); err != nil || len(r.Problems) == 0 {
				return err
			}
			return fmt.Errorf("%s failed verification; %s", terminal.Count(len(r.Problems), "segment"), advice)
		},
	}
	format.AddFlag(c)
	return c
}

func verify(segments []segment, bar *terminal.ProgressBar) *report {
	defer bar.Close()
	r := &report{Segments: len(segments), Problems: []problem{}}
	for _, seg := range segments {
		r.Bytes += seg.size
	}
	var s scanner
	var done int64
	for _, seg := range segments {
		var intact int64
		err := s.scan(seg, func(b *checkedBatch) error {
			r.Batches++
			r.Records += b.records
			intact += int64(b.Size)
			bar.Set(done+intact, r.Bytes)
			return nil
		})
		if damage, ok := errors.AsType[*log.CorruptError](err); ok {
			err = damage.Err
		}
		if err != nil {
			r.Problems = append(r.Problems, problem{File: seg.path, Position: intact, Size: seg.size, Error: err.Error()})
		}
		done += seg.size
	}
	return r
}

func (r *report) print(p *terminal.Page) {
	for _, problem := range r.Problems {
		p.Linef("%s: at byte %d of %d: %s", problem.File, problem.Position, problem.Size, problem.Error)
	}
	p.Linef("%s (%s), %s, %s", terminal.Count(r.Segments, "segment"), humanize.IBytes(uint64(r.Bytes)),
		terminal.Count(r.Records, "intact record"), terminal.Count(len(r.Problems), "problem"))
}
