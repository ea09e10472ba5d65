package jsonscan

import "forebay/internal/typed"

// Visitor gets every value of a document. A list or an object comes after its members.
type Visitor interface {
	// Visit gets a nil name for a value that is no field. The document itself has depth 0. An
	// error ends the walk.
	Visit(name []byte, v typed.Value, depth int) error
}

// Walk reads all levels of a document in one pass. The values stay valid as long as doc does.
// copied counts the bytes that were allocated for texts with escapes.
func Walk(doc []byte, visitor Visitor) (copied int, err error) {
	s := Scanner{visitor: visitor}
	v, err := s.Value(doc)
	if err == nil {
		err = visitor.Visit(nil, v, 0)
	}
	return len(s.texts), err
}

func (s *Scanner) visit(name []byte, v *typed.Value, depth int) bool {
	s.err = s.visitor.Visit(name, *v, depth)
	*v = typed.Value{}
	return s.err == nil
}
