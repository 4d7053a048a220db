package requests

// orZero returns *v, or the zero value for a field that a response lacks.
func orZero[T any](v *T) (out T) {
	if v != nil {
		out = *v
	}
	return out
}
