package store

import "context"

// Authority returns the certificate authority that SaveAuthority stored, or nil when there is none.
func (s *Store) Authority(ctx context.Context) ([]byte, error) {
	text, err := s.readText(ctx, authorityColumn(), onlyRow)
	if err != nil {
		return nil, s.refused("read the certificate authority", err)
	}
	if text == "" {
		return nil, nil
	}
	return []byte(text), nil
}

// SaveAuthority replaces the certificate authority; nil deletes it. It causes no revision.
func (s *Store) SaveAuthority(ctx context.Context, pem []byte) error {
	return s.refused("save the certificate authority", s.writeText(ctx, authorityColumn(), onlyRow, string(pem)))
}
