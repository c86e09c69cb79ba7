package fetch

import "sync"

// parkedFetches has the fetches of followers that wait, by session; see protocol.HurryEpoch.
type parkedFetches struct {
	mu        sync.Mutex
	bySession map[int32]*fetch
}

func (p *parkedFetches) add(f *fetch) {
	if f.metered || f.session.SessionID() == 0 {
		return
	}
	f.parkedAs = f.session.SessionID()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bySession == nil {
		p.bySession = map[int32]*fetch{}
	}
	p.bySession[f.parkedAs] = f
}

func (p *parkedFetches) remove(f *fetch) {
	if f.parkedAs == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bySession[f.parkedAs] == f {
		delete(p.bySession, f.parkedAs)
	}
}

// hurry ends the wait of a session's fetch, if it has one.
func (p *parkedFetches) hurry(session int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f := p.bySession[session]; f != nil {
		f.hurried.Store(true)
		f.wake()
	}
}
