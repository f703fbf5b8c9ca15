-- +goose Up

ALTER TABLE instances ADD COLUMN attach boolean NOT NULL DEFAULT false;
ALTER TABLE instances ADD COLUMN takes_turns_at text;
ALTER TABLE instances ADD COLUMN settles_after integer NOT NULL DEFAULT 0;
ALTER TABLE instances ADD COLUMN project text NOT NULL DEFAULT '';
