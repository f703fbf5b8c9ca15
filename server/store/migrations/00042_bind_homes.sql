-- +goose Up

ALTER TABLE apps ADD COLUMN bind_home text;
