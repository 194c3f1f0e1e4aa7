alter table task add column done integer not null default false;
