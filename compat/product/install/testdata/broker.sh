# Functions for the tests' scripts. ADDRESS is a free HOST:PORT, and gregor is in PATH.

# start COMMAND... runs a broker that listens on ADDRESS and waits until it is ready.
start() {
	"$@" &
	broker=$!
	gregor health -b "$ADDRESS" --wait
}

# stop fails unless the broker stops cleanly.
stop() {
	kill "$broker"
	wait "$broker"
}

produce() {
	echo hello | gregor produce greetings -b "$ADDRESS"
}

consume() {
	test "$(gregor consume greetings -b "$ADDRESS" --from start --to end)" = hello
}
