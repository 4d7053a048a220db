package change

// CheckFormat is exported for tests, since no job field of a later format exists to reach it through [Editor.Next].
var CheckFormat = (*Editor).checkFormat
