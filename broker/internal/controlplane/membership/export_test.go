package membership

const LogFailureEvent = logFailureEvent
