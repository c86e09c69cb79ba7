package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
	"gregor/internal/config"
)

// stopLimit bounds the wait for connections at a clean stop.
const stopLimit = 30 * time.Second

// Errors that end serve without a clean stop.
var (
	errSecondSignal = errors.New("second signal: ended without a clean stop; the next start checks the logs")
	errStopped      = errors.New("the broker stopped by itself; its log says why")
)

// node is what serve needs of a broker.
type node interface {
	Start(ctx context.Context) error
	Shutdown(ctx context.Context) error
	Done() <-chan struct{}
}

func serveCommand(s streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:        "serve",
		Short:      "Run the broker",
		SuggestFor: []string{"start", "run"},
		Long: `Runs the broker until SIGTERM or Ctrl-C. A setting is taken from the first of these that has it:

  1. flags, then --set
  2. a GREGOR_ variable (GREGOR_LOG_RETENTION_MS for log.retention.ms)
  3. with --kafka-env, a KAFKA_CFG_ or KAFKA_ variable
  4. the file given with --config
  5. the default, which --dev changes for some`,
		Example: `  gregor serve
  gregor serve --dev
  gregor serve --http 9308
  gregor serve --listen 9093 --log-format json
  gregor serve --cluster a:9092,b:9092,c:9092
  gregor serve --config server.properties --data-dir /var/lib/gregor --listen :9092 --set num.partitions=6`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 && len(o.cluster) > 0 {
				return fmt.Errorf("serve takes no arguments; if %q belongs to --cluster, write the list without spaces", args[0])
			}
			if len(args) > 0 { // kafka-server-start.sh takes its file this way
				return fmt.Errorf("serve takes no arguments; for a configuration file, use --config %q", args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if !c.Flags().Changed("dev") {
				if o.dev, err = devInEnvironment(s.environ); err != nil {
					return err
				}
			}
			return reportFailure(runServe(&o, s))
		},
	}
	o.flags(c)
	return c
}

func runServe(o *options, s streams) error {
	parent := os.Getppid() // before anything that can wait, such as a configuration file that is a pipe
	var logger *slog.Logger
	output := serve.NewLogWriter(s.err, func(lines int) { warnOfDroppedLines(logger, lines) })
	defer output.Flush(5 * time.Second)
	logger, err := o.logger(s.withPriorities(output))
	if err != nil {
		return wrongSetting{err}
	}
	if o.exitWithParent && adoptedBy(parent) {
		logger.Warn("the broker does not start, because of --exit-with-parent: the parent process has ended")
		return nil
	}
	if !o.kafkaEnv {
		kafkaenv.WarnUnused(s.environ, logger)
	}
	detected := detectMemoryLimit(s.environ, logger)
	var dev devMode
	read := func() ([]config.Layer, error) {
		layers, err := o.layers(s.environ, logger)
		return append(layers, detected, dev.defaults), err
	}
	layers, err := read()
	if err != nil {
		return wrongSetting{err}
	}
	signals, stop := s.signals()
	defer stop()
	if o.exitWithParent {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		signals = withParentExit(ctx, parent, signals)
	}
	if o.dev {
		if dev, err = newDevMode(layers, o.kafkaEnv, logger); err != nil {
			return err
		}
		layers = append(layers, dev.defaults)
	} else if err := refuseTemporaryData(layers); err != nil {
		return wrongSetting{err}
	}
	if err := o.checkOtherVolumes(layers, s.environ); err != nil {
		return wrongSetting{err}
	}
	dirs := dataDirs(layers)
	raiseFileLimit(logger)
	status := &systemdStatus{notify: func(state string) { notifySystemd(state, logger) }}
	b, err := newBroker(broker.Config{Layers: layers, Logger: logger, Version: moduleVersion(), Progress: status.show},
		dirs, s.environ)
	if err != nil {
		return err
	}
	defer removeTemporaryData(b, layers)
	limitMemory(layers, s.environ, logger)
	reloads := &reloader{
		broker:  b,
		read:    read,
		logger:  logger,
		advice:  &o.advice,
		started: make(chan struct{}),
		current: config.Merge(layers...),
	}
	stopReloads := reloads.listen()
	stopped, err := start(b, signals)
	if status.endStart(); stopped || err != nil {
		stopReloads()
		return classifyStart(err, layers, logger)
	}
	stopSysmon := serve.CalmSysmon()
	defer stopSysmon()
	o.advice.aim(b.Addrs()[0], layers)
	close(reloads.started)
	dev.warnOfBusyPorts(b.HTTPAddr(), b.RegistryAddr(), logger)
	announceReady(b, layers, o, s.out, logger)
	if !hasVariable(s.environ, "GOGC") {
		stopPacing := serve.PaceGC() // only now, or the start would count as load
		defer stopPacing()
	}
	return untilStopped(reloadingNode{b, stopReloads}, signals, logger, reloads.onSignal)
}

func warnOfDroppedLines(logger *slog.Logger, lines int) {
	logger.Warn("log lines were dropped, because standard error did not take them; check its disk or its reader",
		"lines", lines)
}

// reloadingNode ends reloads before the broker shuts down, so that none runs on a broker that is half closed.
type reloadingNode struct {
	node
	stopReloads func()
}

func (n reloadingNode) Shutdown(ctx context.Context) error {
	n.stopReloads()
	return n.node.Shutdown(ctx)
}

// start starts the broker. A signal ends the start, or stops what has just started.
func start(b node, signals <-chan os.Signal) (stopped bool, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	started := make(chan error, 1)
	go func() { started <- b.Start(ctx) }()
	for {
		select {
		case err := <-started:
			switch {
			case !stopped:
				return false, err
			case err == nil:
				return true, shutdown(b)
			case errors.Is(err, context.Canceled):
				return true, nil
			}
			return true, err
		case sig := <-signals:
			switch {
			case sig == syscall.SIGHUP:
			case stopped:
				return true, errSecondSignal
			default:
				stopped = true
				cancel()
			}
		}
	}
}

func shutdown(b node) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	return b.Shutdown(ctx)
}

// untilStopped waits for a signal, then for the clean stop. SIGHUP calls reload.
func untilStopped(b node, signals <-chan os.Signal, logger *slog.Logger, reload func()) error {
	for {
		select {
		case <-b.Done():
			return errStopped
		case sig := <-signals:
			if sig == syscall.SIGHUP {
				reload()
				continue
			}
			logger.Info("stopping", "signal", sig.String())
			notifySystemd(daemon.SdNotifyStopping, logger)
			return stop(b, signals, logger)
		}
	}
}

// sameSignal is how long after the first signal another one is taken for the same: process groups and supervisors deliver some twice.
const sameSignal = 500 * time.Millisecond

func stop(b node, signals <-chan os.Signal, logger *slog.Logger) error {
	began := time.Now()
	stopped := make(chan error, 1)
	go func() { stopped <- shutdown(b) }()
	for {
		select {
		case err := <-stopped:
			if err == nil {
				logger.Info("stopped")
			}
			return err
		case sig := <-signals:
			if sig != syscall.SIGHUP && time.Since(began) >= sameSignal {
				return errSecondSignal
			}
		}
	}
}
