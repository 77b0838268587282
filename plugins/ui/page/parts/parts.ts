/**
 * The components that pages are made of. Pages import them from here. They know the design system
 * (style/) and nothing about the catalog.
 */
export { Button, CommandButton } from "./button.tsx";
export { SegmentedControl, Tabs } from "./choice.tsx";
export { CopyableLine, copyText } from "./copy.tsx";
export { closeDialog, confirm, Dialog, Modal, ActiveDialogOrNotices, openDialog } from "./dialog.tsx";
export { type Health, healthLabels, Icon, Logo, HealthIcon, Time } from "./marks.tsx";
export { Menu } from "./menu.tsx";
export { runAndNotifyOnError, notify, UndoNotices } from "./notices.tsx";
export { SearchField } from "./search-field.tsx";
export { Empty, Failure, Loading, NoMatch, NoPermission, LoadingOrError } from "./states.tsx";
export { type Column, Table } from "./table.tsx";
