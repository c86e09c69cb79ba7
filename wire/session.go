package wire

// Session is the state of one connection's login. Its methods are called on the connection's goroutine.
type Session interface {
	// Admit is asked before a request is parsed. An error ends the connection.
	Admit(key int16) error
}
