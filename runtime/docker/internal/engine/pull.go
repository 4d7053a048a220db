package engine

func (e kindError) Error() string { return e.err.Error() }

func (e kindError) Unwrap() error { return e.err }

func (e kindError) Is(target error) bool { return target == e.kind }
