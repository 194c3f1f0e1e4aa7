-- No tenant's database can enforce that an address is unique among all tenants.
create table account (
  email text primary key collate nocase,
  name text not null,
  team text not null
);
