create table task (
  id text primary key,
  title text not null,
  owner text not null -- the email of an account
);
