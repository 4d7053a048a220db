package alerts

// Causes is the number of causes.
const Causes = causes
