-- +goose Up

ALTER TABLE access_keys ADD COLUMN earlier_secrets text;
ALTER TABLE instances ADD COLUMN keeps_sys_admin boolean NOT NULL DEFAULT false;
ALTER TABLE apps ADD COLUMN required_env text;
