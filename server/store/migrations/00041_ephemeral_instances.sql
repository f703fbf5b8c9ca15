-- +goose Up

ALTER TABLE instances ADD COLUMN ephemeral boolean NOT NULL DEFAULT false;
ALTER TABLE instances ADD COLUMN max_lifetime text;
ALTER TABLE instances ADD COLUMN expires_at datetime;
