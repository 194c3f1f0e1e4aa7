// SQLite in WebAssembly over a multi-version page store.
export { createEngine } from './engine/engine.ts'
export type { Engine } from './engine/engine.ts'
export type { EngineBase, EngineOptions, MemoryUsage } from './engine/engine-base.ts'
export { createMemory, loadModule } from './module/instantiate.ts'
export type { AddedKeys, Footprint } from './module/footprint.ts'
export type { PageSource } from './module/runtime.ts'
export type { MissingPage, ProvidedStore } from './module/provided-pages.ts'
export { createProvidedEngine, createReaderEngine } from './engine/reader-engine.ts'
export type { ReaderEngine, ReaderEngineOptions, ReaderStore } from './engine/reader-engine.ts'
export type { EngineSharing, StoreAddress } from './module/page-reader.ts'
export type { ScratchFile } from './module/scratch-handles.ts'
export type { Overlay, OverlayChanges, OverlayFile, OverlayOptions } from './page-store/overlay.ts'
export { JoinedCommits } from './page-store/joined-commits.ts'
export { attachStores } from './page-store/attach-stores.ts'
export { shareVersion, type SharedVersion, useVersion } from './page-store/share-version.ts'
export type {
  AttachableStore,
  CommitFragments,
  EncodedCommit,
  PageStore,
  RestoreWriter,
  StoreInfo,
} from './page-store/page-store-types.ts'
export type { ChangedPage, PinnedVersion } from './page-store/pinned-version.ts'
export type { FunctionDefinition } from './functions/definition-types.ts'
export { isAddedFunction } from './functions/added-functions.ts'
export { StagedPages } from './page-store/staged-pages.ts'
export { exportDatabase } from './page-store/export-database.ts'
export { convertDatabaseFile } from './conversion/convert-database-file.ts'
export {
  FILE_VERSION,
  isDatabaseFile,
  readFileHeader,
  setRollbackMode,
} from './conversion/file-header.ts'
export type { FileHeader } from './conversion/file-header.ts'
export type { Connection, ConnectOptions, Prepared } from './connection/connection-types.ts'
export { CaptureBuffer, type CapturedColumn } from './connection/capture-buffer.ts'
export type { CellBatch, CellParts, Statement } from './connection/statement-types.ts'
export type { ObservedStatement, RunObserver } from './module/run-observer.ts'
export { SETTINGS } from './connection/statement-kind.ts'
export type { Setting, SettingChange, StatementKind } from './connection/statement-kind.ts'
export type { IntegerMode, SqlParameter, SqlParameters, SqlValue } from './connection/values.ts'
export { ClosedError, PageStoreError, ParameterError, ScratchError, SqliteError } from './errors.ts'
export type { ClosedReason, InterruptReason, PageStoreErrorCode } from './errors.ts'
export type { WebAssemblyMemory, WebAssemblyModule } from './module/web-assembly.ts'
export { createWaSqliteModule } from './wa-sqlite-module.ts'
export type { WaSqliteModule, WaSqliteModuleOptions } from './wa-sqlite-module.ts'
export type { StatementInputs } from './module/instantiate.ts'
export { type ChangeListener, SCHEMA_ROOT, VIRTUAL_ROOT } from './module/change-listener.ts'
export type { KeySource, NewKey } from './module/key-source.ts'
