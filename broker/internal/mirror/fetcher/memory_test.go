package fetcher

import "testing"

func TestConnectionsShareTheMemory(t *testing.T) {
	m := &Manager{config: Config{Memory: 40 << 20}}
	for connections, want := range map[int64]int32{1: maxResponseBytes, 40: 1 << 20, 1000: minResponseBytes} {
		if m.connected.Store(connections); m.responseBytes(0) != want {
			t.Errorf("each of %d connections asks for %d bytes, want %d", connections, m.responseBytes(0), want)
		}
	}
}
