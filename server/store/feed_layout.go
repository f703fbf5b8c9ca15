package store

import "context"

// FeedLayout returns the text that SaveFeedLayout stored, or "".
func (s *Store) FeedLayout(ctx context.Context) (text string, err error) {
	err = s.history.WithContext(ctx).Raw("SELECT layout FROM feed_layout").Scan(&text).Error
	return text, s.refused("read where the discovery feed is", err)
}

// SaveFeedLayout records which of several servers store the discovery feed. It causes no revision.
func (s *Store) SaveFeedLayout(ctx context.Context, text string) error {
	err := s.exec(ctx, "INSERT OR REPLACE INTO feed_layout (id, layout) VALUES (1, ?)", text)
	return s.refused("save where the discovery feed is", err)
}
